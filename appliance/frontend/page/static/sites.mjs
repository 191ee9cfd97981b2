// What makes the pages of sites nicer: dropping, and writing. Each works without it.
import { chosen, dropped } from "./chosen.mjs";

// The keyboard's last key ends the name; it chooses no starter.
const title = document.querySelector("form.begin [name=title]");
title?.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && !event.isComposing && title.form.querySelector(".starters")) title.blur();
});

// A site is sent as one form, so that it is there whole or not at all.
const drop = document.querySelector("form.drop");
if (drop) {
  const words = drop.dataset;
  const [line, bar] = [".progress", "progress"].map((name) => drop.querySelector(name));
  let busy = false;
  const say = (text, sending) => {
    for (let up = drop; (up = up.parentElement?.closest("details"));) up.open = true;
    if (line.textContent !== text) line.textContent = text;
    bar.hidden = !(busy = sending);
  };
  const send = (items) => {
    if (busy || !items.length) return;
    const bad = items.find((item) => item.unreadable);
    say(bad ? words.unreadable.replace("{name}", () => bad.name) : words.sending.replace("{percent}", 0), !bad);
    line.scrollIntoView({ block: "center" });
    if (bad) return;
    const body = new FormData();
    for (const field of drop.querySelectorAll("input[type=hidden]")) body.append(field.name, field.value);
    body.append("title", title?.value ?? "");
    for (const item of items) if (item.file) body.append("files", item.file, [...item.dir, item.name].join("/"));
    const request = new XMLHttpRequest();
    request.upload.onprogress = ({ loaded, total }) => {
      bar.value = loaded / total;
      say(loaded < total ? words.sending.replace("{percent}", 10 * Math.floor(10 * bar.value)) : words.placing, true);
    };
    request.onerror = request.onabort = () => say(words.broken, false);
    request.onload = () => {
      if (request.responseURL === drop.action) return say(words.broken, false); // it was led nowhere
      busy = false;
      location.href = request.responseURL;
    };
    request.open("POST", drop.action);
    request.send(body);
  };
  drop.classList.add("simple");
  for (const input of drop.querySelectorAll("input[type=file]")) {
    input.addEventListener("change", () => { send(chosen(input.files)); input.value = ""; });
  }
  const over = (on) => document.body.classList.toggle("dropping", on);
  const hasFiles = (event) => event.dataTransfer.types.includes("Files");
  document.addEventListener("dragover", (event) => { if (hasFiles(event)) { event.preventDefault(); over(true); } });
  document.addEventListener("dragleave", (event) => event.relatedTarget || over(false));
  document.addEventListener("drop", async (event) => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    over(false);
    send(await dropped(event.dataTransfer));
  });
  addEventListener("beforeunload", (event) => busy && event.preventDefault());
}

// What is typed stays in this browser until the box has it: the line may break, the phone may end the tab.
const keep = (key, text) => {
  try {
    if (text === undefined) return localStorage.getItem(`redhen-typed ${key}`);
    if (text === null) localStorage.removeItem(`redhen-typed ${key}`);
    else localStorage.setItem(`redhen-typed ${key}`, text);
  } catch { /* not here */ }
  return null;
};
const editor = document.querySelector("form.editor");
const saved = document.querySelector("[data-saved]");
if (saved) { // once: going back to this page says nothing about what was typed since
  keep(saved.dataset.saved, null);
  const here = new URL(location);
  here.searchParams.delete("saved");
  history.replaceState(null, "", here);
}
if (editor) {
  const { text, picture, at, base } = editor.elements;
  const { key } = editor.dataset;
  let earlier = null;
  try { if (key) earlier = JSON.parse(keep(key)); } catch { /* none */ }
  if (earlier?.text.trim() === text.value.trim()) keep(key, null);
  else if (earlier && !("sent" in document.body.dataset)) {
    const offer = editor.querySelector(".note");
    offer.hidden = false;
    offer.querySelector("button").addEventListener("click", () => {
      text.value = earlier.text;
      base.value = earlier.base; // so that the box sees what others changed since
      offer.hidden = true;
      text.focus();
    });
  }
  text.addEventListener("input", () => key && keep(key, JSON.stringify({ text: text.value, base: base.value })));

  // A picture goes below the line that was typed in last.
  for (const touched of ["input", "click", "blur"]) {
    text.addEventListener(touched, () => { at.value = text.value.slice(0, text.selectionEnd).split("\n").length; });
  }
  editor.classList.add("simple");
  picture?.addEventListener("change", () => picture.files.length && editor.requestSubmit(editor.querySelector("[value=picture]")));
}
