// What one page of photos tells the next, in this tab. Where a browser keeps nothing, it is not told.
export const put = (name, value) => {
  try { sessionStorage.setItem(`redhen-${name}`, JSON.stringify(value)); } catch { /* not here */ }
};

// take returns it once.
export const take = (name) => {
  try {
    const value = JSON.parse(sessionStorage.getItem(`redhen-${name}`));
    sessionStorage.removeItem(`redhen-${name}`);
    return value;
  } catch {
    return null;
  }
};
