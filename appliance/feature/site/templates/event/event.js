// What there is to know is "circle/when", "circle/where" and "circle/more"; guests read it.
// An answer is "own/answer/ADDRESS": { name, answer: "yes", "maybe" or "no", others, since }.
"use strict";

const FACTS = ["when", "where", "more"];
const shared = share(draw);
const mine = `own/answer/${webxdc.selfAddr}`;
const buttons = [...$("#answer").children];
const form = $("#edit");
const fact = (name) => text(shared.get(`circle/${name}`), 2000);
let editing; // what the form showed at first

for (const button of buttons) {
  button.onclick = async () => {
    await webxdc.askName?.();
    shared.set({ [mine]: { since: Date.now(), ...shared.get(mine), name: webxdc.selfName, answer: button.value } });
  };
}
$("select").onchange = (e) => shared.set({ [mine]: { ...shared.get(mine), others: Number(e.target.value) } });

$("#change").onclick = () => {
  editing = Object.fromEntries(FACTS.map((name) => [name, form.elements[name].value = fact(name)]));
  draw();
  form.elements.when.focus();
};
form.oninput = () => editing ??= {};
form.onsubmit = (e) => {
  e.preventDefault();
  const changed = FACTS.filter((name) => form.elements[name].value !== (editing?.[name] ?? ""));
  editing = undefined;
  if (changed.length > 0) shared.set(Object.fromEntries(changed.map((name) => [`circle/${name}`, form.elements[name].value])));
  draw();
  $("#change").focus();
};

const others = (a) => a.answer === "yes" && [1, 2, 3, 4, 5].includes(a.others) ? a.others : 0;

function draw() {
  for (const name of FACTS) {
    $(`#${name} dd`).textContent = fact(name);
    $(`#${name}`).hidden = !fact(name);
  }
  form.hidden = webxdc.selfIsGuest || !editing && FACTS.some(fact);
  $("#facts").hidden = !form.hidden || !FACTS.some(fact);
  $("#change").hidden = Boolean(webxdc.selfIsGuest);

  const own = shared.get(mine) ?? {};
  for (const button of buttons) button.setAttribute("aria-pressed", button.value === own.answer);
  $("#party").hidden = own.answer !== "yes";
  $("select").value = others(own);

  const all = shared.all("own/answer/");
  const answers = buttons.flatMap((button) => all.filter(([, a]) => a.answer === button.value));
  fill($("#answers"), answers, (li, name, a) => {
    $(".grow", li).textContent = shared.signed(name) + (others(a) ? ` + ${others(a)}` : "");
    Object.assign($(".tag", li), { className: `tag ${a.answer}`, textContent: buttons.find((b) => b.value === a.answer).textContent });
  });
  say($("#count"), answers.reduce((n, [, a]) => n + (a.answer === "yes") + others(a), 0));
}
