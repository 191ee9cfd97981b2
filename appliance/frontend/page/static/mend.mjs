// mend makes a piece of a page like its newer form, and leaves alone what has not changed: pictures
// are not loaded again, what is folded open stays so, and the focus stays where it is.
const key = (node) => node.nodeType !== Node.ELEMENT_NODE ? node.nodeName
  : `${node.nodeName} ${node.id || node.dataset.key || node.dataset.month || node.querySelector(":scope > a > img")?.parentNode.getAttribute("href") || node.classList[0]}`;

const attributes = (old, fresh) => {
  for (const { name } of [...old.attributes]) if (name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) {
    const has = old.getAttribute(name);
    if (has !== value && !(name === "src" && has?.startsWith(`${value}&`))) old.setAttribute(name, value); // this browser has drawn it since
  }
};

const children = (old, fresh) => {
  const left = [...old.childNodes].map((node) => [key(node), node]);
  let from = 0; // nodes keep their order: one that moves would lose the focus
  const pairs = [...fresh.childNodes].map((node) => {
    const its = key(node);
    const text = node.nodeType !== Node.ELEMENT_NODE;
    const at = left.findIndex(([k], i) => k === its && (text ? i === from : i >= from));
    if (at >= 0) from = at + 1;
    return [left[at]?.[1], node];
  });
  const kept = new Set(pairs.map(([was]) => was));
  for (const [, node] of left) if (!kept.has(node)) node.remove();
  let next = old.firstChild;
  for (const [was, node] of pairs) {
    if (!was) {
      old.insertBefore(node, next);
      continue;
    }
    next = was.nextSibling;
    if (was.isEqualNode(node)) continue;
    if (was.nodeType === Node.ELEMENT_NODE) {
      attributes(was, node);
      children(was, node);
    } else was.nodeValue = node.nodeValue;
  }
};

export const mend = (part, html) => {
  const fresh = document.createElement("template");
  fresh.innerHTML = html;
  children(part, fresh.content);
  part.dispatchEvent(new Event("mended", { bubbles: true }));
};
