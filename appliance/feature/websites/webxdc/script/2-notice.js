// Notices for the visitor, shown at the bottom of any app. A shadow root isolates them from the
// app's styles.

const messages = setup.words;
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

function createElement(name, props, ...children) {
  const e = Object.assign(document.createElement(name), props);
  e.append(...children);
  return e;
}

const host = document.createElement("redhen-notices");
const shadow = host.attachShadow({ mode: "open" });
const noticeArea = createElement("div", { className: "foot", lang: setup.lang });
noticeArea.setAttribute("role", "status");
shadow.append(createElement("style", {}, STYLE), noticeArea);
host.style.setProperty("display", "contents", "important");
for (const kind of ["keydown", "keyup", "keypress", "click", "pointerdown", "mousedown", "touchstart"]) {
  host.addEventListener(kind, (e) => e.stopPropagation()); // games listen for input on the whole page
}
const attachHost = () => host.isConnected || document.documentElement.append(host);

// showNotice shows at most one notice per subject. Without a text, it removes the subject's notice.
// Each button is a pair of a label and a click handler.
const notices = new Map();
function showNotice(subject, text, { trouble, seconds, buttons = [] } = {}) {
  const previous = notices.get(subject);
  if (previous?.text === text && !seconds) return;
  clearTimeout(previous?.timer);
  previous?.notice.remove();
  notices.delete(subject);
  if (!text) return;
  const notice = createElement("div", { className: trouble ? "notice trouble" : "notice" }, createElement("span", {}, text));
  for (const [label, onclick] of buttons) {
    const button = notice.appendChild(createElement("button", { onclick }, label === messages.close ? "✕" : label));
    if (label === messages.close) button.setAttribute("aria-label", label);
  }
  attachHost();
  noticeArea.append(notice);
  notices.set(subject, { text, notice, timer: seconds && setTimeout(() => showNotice(subject), seconds * 1000) });
}

