// What all who open this page share: values by names. Of two changes of one name the later counts,
// so all see the same, in whatever order the changes come to them. It stands on webxdc.js.
"use strict";

const $ = (selector, within = document) => within.querySelector(selector);
const text = (value, letters = 200) => typeof value === "string" ? value.trim().slice(0, letters) : "";

// share calls draw whenever something has changed. A name that begins with "own/" ends with the address of the one
// who may change it; one that begins with "circle/" is not for guests to change.
function share(draw) {
  const known = new Map();
  const later = (a, b) => !b || (a.time !== b.time ? a.time > b.time : JSON.stringify(a.value) > JSON.stringify(b.value));
  const may = (name, sender, guest) => name.startsWith("own/") ? name.endsWith(`/${sender}`) : !(guest && name.startsWith("circle/"));

  function take(payload, sender, guest) {
    if (!Number.isSafeInteger(payload?.time)) return;
    for (const [name, value] of Object.entries(payload.set ?? {})) {
      const change = { time: payload.time, value, guest };
      if (may(name, sender, guest) && later(change, known.get(name))) known.set(name, change);
    }
  }

  const shared = {
    get: (name) => known.get(name)?.value,
    // signed returns who has set a name, as they call themselves. A guest may say any, so the page's word for them stands behind it.
    signed: (name) => text(shared.get(name).name, 60) + (known.get(name).guest ? ` (${$("main").dataset.guest})` : ""),
    // all returns the names that begin in some way, each with its value, in the order of their "since".
    all: (beginning) => [...known].filter(([name, { value }]) => value && name.startsWith(beginning))
      .map(([name, { value }]) => [name, value])
      .sort(([a, x], [b, y]) => (Number(x.since) || 0) - (Number(y.since) || 0) || (a < b ? -1 : 1)),
    // set changes some names at once; null removes one.
    set(set) {
      const time = Math.max(Date.now(), ...Object.keys(set).map((name) => (known.get(name)?.time ?? 0) + 1));
      const payload = { time, set, by: webxdc.selfAddr };
      webxdc.sendUpdate({ payload }, "");
      take(payload, webxdc.selfAddr, webxdc.selfIsGuest);
      draw();
    },
  };
  webxdc.setUpdateListener((update) => {
    take(update.payload, update.sender ?? update.payload?.by, update.senderIsGuest);
    if (update.serial === update.max_serial) draw();
  }).then(draw);
  return shared;
}

// One of the circle is a guest, too, until they have shown who they are.
if (webxdc.logInAt) Object.assign($("footer a"), { href: webxdc.logInAt, hidden: false });

// nameFor is the same for the same thing, whoever has typed it and how.
const nameFor = (typed) => typed.normalize().toLowerCase().replace(/\s+/g, " ");

// onEntry calls back with what is typed into the one field of a form, and empties that.
function onEntry(form, entered) {
  form.onsubmit = (e) => {
    e.preventDefault();
    const field = $("input", form);
    if (text(field.value)) entered(text(field.value));
    field.value = "";
    field.focus();
  };
}

// fill gives a list one copy of the page's template for each row. What is there stays, and keeps the focus.
function fill(list, rows, show) {
  const before = new Map([...list.children].map((li) => [li.dataset.name, li]));
  const names = new Set(rows.map(([name]) => name));
  for (const [name, li] of before) if (!names.has(name)) li.remove();
  let next = list.firstElementChild;
  for (const [name, value] of rows) {
    const li = before.get(name) ?? $("template").content.firstElementChild.cloneNode(true);
    li.dataset.name = name;
    if (li === next) next = li.nextElementSibling;
    else list.insertBefore(li, next);
    show(li, name, value);
  }
}

// say puts a number into the words that an element has for none, one or many.
function say(element, n) {
  const { none, one, many } = element.dataset;
  element.textContent = (n === 0 ? none : n === 1 ? one : many).replace("#", n);
}
