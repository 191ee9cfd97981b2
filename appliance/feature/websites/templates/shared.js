// A key-value store that all visitors of this page share, built on webxdc.js. Of two changes to one
// key, the later one wins, so all visitors see the same state in whatever order the changes arrive.
"use strict";

const $ = (selector, parent = document) => parent.querySelector(selector);
const cleanText = (value, maxLength = 200) => typeof value === "string" ? value.trim().slice(0, maxLength) : "";

// openSharedState returns the store, and calls render after every change. A key that starts with
// "own/" ends with the address of the only visitor who may change it. Guests may not change keys
// that start with "circle/".
function openSharedState(render) {
  const latestChanges = new Map();
  const isNewer = (a, b) => !b || (a.time !== b.time ? a.time > b.time : JSON.stringify(a.value) > JSON.stringify(b.value));
  const mayChange = (name, sender, isGuest) => name.startsWith("own/") ? name.endsWith(`/${sender}`) : !(isGuest && name.startsWith("circle/"));

  function applyUpdate(payload, sender, isGuest) {
    if (!Number.isSafeInteger(payload?.time)) return;
    for (const [name, value] of Object.entries(payload.set ?? {})) {
      const change = { time: payload.time, value, guest: isGuest };
      if (mayChange(name, sender, isGuest) && isNewer(change, latestChanges.get(name))) latestChanges.set(name, change);
    }
  }

  const shared = {
    get: (name) => latestChanges.get(name)?.value,
    // authorName returns the name that the author of a value gave. A guest can give any name, so
    // the page's label for guests is appended.
    authorName: (name) => cleanText(shared.get(name).name, 60) + (latestChanges.get(name).guest ? ` (${$("main").dataset.guest})` : ""),
    // all returns the [key, value] pairs whose keys start with prefix, sorted by the values'
    // "since".
    all: (prefix) => [...latestChanges].filter(([name, { value }]) => value && name.startsWith(prefix))
      .map(([name, { value }]) => [name, value])
      .sort(([a, x], [b, y]) => (Number(x.since) || 0) - (Number(y.since) || 0) || (a < b ? -1 : 1)),
    // set changes several keys in one update. The value null deletes a key.
    set(set) {
      const time = Math.max(Date.now(), ...Object.keys(set).map((name) => (latestChanges.get(name)?.time ?? 0) + 1));
      const payload = { time, set, by: webxdc.selfAddr };
      webxdc.sendUpdate({ payload }, "");
      applyUpdate(payload, webxdc.selfAddr, webxdc.selfIsGuest);
      render();
    },
  };
  webxdc.setUpdateListener((update) => {
    applyUpdate(update.payload, update.sender ?? update.payload?.by, update.senderIsGuest);
    if (update.serial === update.max_serial) render();
  }).then(render);
  return shared;
}

// Users of the circle also count as guests until they log in, so show the login link.
if (webxdc.logInAt) Object.assign($("footer a"), { href: webxdc.logInAt, hidden: false });

// normalizeKey returns the same key for texts that differ only in case, spacing or Unicode form.
const normalizeKey = (typed) => typed.normalize().toLowerCase().replace(/\s+/g, " ");

// onEntry passes the text of a form's only field to callback on submit, and clears the field.
function onEntry(form, callback) {
  form.onsubmit = (e) => {
    e.preventDefault();
    const field = $("input", form);
    if (cleanText(field.value)) callback(cleanText(field.value));
    field.value = "";
    field.focus();
  };
}

// renderList fills a list with one copy of the page's <template> per row. It reuses existing
// elements, so that they keep the focus.
function renderList(list, rows, renderRow) {
  const existing = new Map([...list.children].map((li) => [li.dataset.name, li]));
  const names = new Set(rows.map(([name]) => name));
  for (const [name, li] of existing) if (!names.has(name)) li.remove();
  let next = list.firstElementChild;
  for (const [name, value] of rows) {
    const li = existing.get(name) ?? $("template").content.firstElementChild.cloneNode(true);
    li.dataset.name = name;
    if (li === next) next = li.nextElementSibling;
    else list.insertBefore(li, next);
    renderRow(li, name, value);
  }
}

// showCount sets an element's text to its data-none, data-one or data-many attribute, depending on
// n, with "#" replaced by n.
function showCount(element, n) {
  const { none, one, many } = element.dataset;
  element.textContent = (n === 0 ? none : n === 1 ? one : many).replace("#", n);
}
