// What we say to the visitor, at the foot of any app. The app's styles do not reach it.

const words = setup.words;
const STYLE = `
  * { box-sizing: border-box; }
  .foot { position: fixed; z-index: 2147483647; inset: auto .5em .5em; display: grid; gap: .4em; justify-items: center; font-size: 16px; pointer-events: none; }
  .notice, dialog { color-scheme: light dark; color: #27211f; background: #fff; border: 1px solid #8d827e; border-radius: .75em; font: 16px/1.35 system-ui, sans-serif; box-shadow: 0 .3em 1.2em #0003; }
  .notice { display: flex; flex-wrap: wrap; align-items: center; justify-content: flex-end; gap: 0 .3em; max-width: 34em; padding: .15em .4em .15em .9em; pointer-events: auto; }
  .notice span { flex: 1 1 7em; padding: .55em .4em .55em 0; overflow-wrap: anywhere; }
  .trouble { border-left: .4em solid #c2410c; }
  .trouble span { flex-basis: 16em; }
  button, a { min-width: 44px; min-height: 44px; padding: .6em .5em; border: 0; border-radius: 1.4em; background: none; color: inherit; font: inherit; font-weight: 600; text-decoration: underline; cursor: pointer; }
  [aria-label] { text-decoration: none; }
  dialog { width: min(22em, 100vw - 1.5em); max-width: none; padding: 1.2em; }
  dialog::backdrop { background: #0007; }
  label { font-size: 1.2em; font-weight: 700; }
  p { margin: .3em 0 .8em; }
  input { width: 100%; min-height: 44px; padding: .5em .7em; border: 1px solid #8d827e; border-radius: .6em; font: inherit; }
  .save { width: 100%; margin: .7em 0 .2em; background: #27211f; color: #fff; text-decoration: none; }
  a { display: block; font-weight: 400; text-align: center; }
  @media (prefers-color-scheme: dark) { .notice, dialog { color: #f0ebe9; background: #2a2524; } .save { background: #f0ebe9; color: #27211f; } }
  @media print { .foot { display: none; } }`;

function element(name, props, ...children) {
  const e = Object.assign(document.createElement(name), props);
  e.append(...children);
  return e;
}

const host = document.createElement("redhen-notices");
const shadow = host.attachShadow({ mode: "open" });
const foot = element("div", { className: "foot", lang: setup.lang });
foot.setAttribute("role", "status");
shadow.append(element("style", {}, STYLE), foot);
host.style.setProperty("display", "contents", "important");
for (const kind of ["keydown", "keyup", "keypress", "click", "pointerdown", "mousedown", "touchstart"]) {
  host.addEventListener(kind, (e) => e.stopPropagation()); // games listen to the whole page
}
const attach = () => host.isConnected || document.documentElement.append(host);

// say shows one notice for each subject; without a text it ends. Buttons are pairs of a label and what it does.
const notices = new Map();
function say(subject, text, { trouble, seconds, buttons = [] } = {}) {
  const before = notices.get(subject);
  if (before?.text === text && !seconds) return;
  clearTimeout(before?.timer);
  before?.notice.remove();
  notices.delete(subject);
  if (!text) return;
  const notice = element("div", { className: trouble ? "notice trouble" : "notice" }, element("span", {}, text));
  for (const [label, onclick] of buttons) {
    const button = notice.appendChild(element("button", { onclick }, label === words.close ? "✕" : label));
    if (label === words.close) button.setAttribute("aria-label", label);
  }
  attach();
  foot.append(notice);
  notices.set(subject, { text, notice, timer: seconds && setTimeout(() => say(subject), seconds * 1000) });
}

