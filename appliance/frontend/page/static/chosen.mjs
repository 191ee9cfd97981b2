// What people choose or drop, as a list of items: files, and folders with nothing in them.
const itemOf = (file, dir) => ({ file, dir, name: file.name, size: file.size, modified: file.lastModified });

// A Mac keeps the picture of a folder in an empty file whose name no other system can have.
const worth = (file) => file.name !== "Icon\r";

// Phones call many photos image.jpg, of one size and time: those of one choice are numbered.
const numbered = (items) => {
  const seen = new Map();
  for (const item of items) {
    const alike = [...item.dir, item.name, item.size, item.modified].join("/");
    seen.set(alike, item.nth = (seen.get(alike) ?? 0) + 1);
  }
  return items;
};

export const chosen = (files) => numbered([...files].filter(worth)
  .map((file) => itemOf(file, (file.webkitRelativePath || file.name).split("/").slice(0, -1))));

// A browser gives what is in a folder a hundred at a time.
const inside = async (folder) => {
  const reader = folder.createReader();
  const list = [];
  for (;;) {
    const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (!some.length) return list;
    list.push(...some);
  }
};

// walk returns the items of entries, in their order. All are asked for at once: each answer takes the browser a moment.
const walk = async (entries, dir) => (await Promise.all(entries.filter(worth).map(async (entry) => {
  try {
    if (entry.isFile) return itemOf(await new Promise((resolve, reject) => entry.file(resolve, reject)), dir);
    const within = [...dir, entry.name];
    const list = await inside(entry);
    return list.length ? await walk(list, within) : { empty: true, dir: within, name: entry.name, size: 0 };
  } catch { // gone, or not for this person: it is named, and the rest goes on
    return { dir, name: entry.name, size: 0, unreadable: true };
  }
}))).flat();

export const dropped = async (transfer) => {
  const entries = [...transfer.items].map((item) => item.webkitGetAsEntry?.()).filter(Boolean); // before the first await
  const files = [...transfer.files];
  if (!entries.length) return chosen(files);
  return numbered(await walk(entries, []));
};
