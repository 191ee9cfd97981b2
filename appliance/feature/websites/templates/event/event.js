// An event page with RSVPs. The keys "circle/when", "circle/where" and "circle/more" hold the
// event's details, which guests can read but not change. Each RSVP has the key "own/answer/ADDRESS"
// and the value { name, answer: "yes", "maybe" or "no", others, since }.
"use strict";

const DETAIL_FIELDS = ["when", "where", "more"];
const shared = openSharedState(render);
const myAnswerKey = `own/answer/${webxdc.selfAddr}`;
const buttons = [...$("#answer").children];
const form = $("#edit");
const detail = (name) => cleanText(shared.get(`circle/${name}`), 2000);
let valuesBeforeEdit; // the form's initial values, while it is being edited

for (const button of buttons) {
  button.onclick = async () => {
    await webxdc.askName?.();
    shared.set({ [myAnswerKey]: { since: Date.now(), ...shared.get(myAnswerKey), name: webxdc.selfName, answer: button.value } });
  };
}
$("select").onchange = (e) => shared.set({ [myAnswerKey]: { ...shared.get(myAnswerKey), others: Number(e.target.value) } });

$("#change").onclick = () => {
  valuesBeforeEdit = Object.fromEntries(DETAIL_FIELDS.map((name) => [name, form.elements[name].value = detail(name)]));
  render();
  form.elements.when.focus();
};
form.oninput = () => valuesBeforeEdit ??= {};
form.onsubmit = (e) => {
  e.preventDefault();
  const changed = DETAIL_FIELDS.filter((name) => form.elements[name].value !== (valuesBeforeEdit?.[name] ?? ""));
  valuesBeforeEdit = undefined;
  if (changed.length > 0) shared.set(Object.fromEntries(changed.map((name) => [`circle/${name}`, form.elements[name].value])));
  render();
  $("#change").focus();
};

const companionCount = (a) => a.answer === "yes" && [1, 2, 3, 4, 5].includes(a.others) ? a.others : 0;

function render() {
  for (const name of DETAIL_FIELDS) {
    $(`#${name} dd`).textContent = detail(name);
    $(`#${name}`).hidden = !detail(name);
  }
  form.hidden = webxdc.selfIsGuest || !valuesBeforeEdit && DETAIL_FIELDS.some(detail);
  $("#facts").hidden = !form.hidden || !DETAIL_FIELDS.some(detail);
  $("#change").hidden = Boolean(webxdc.selfIsGuest);

  const myAnswer = shared.get(myAnswerKey) ?? {};
  for (const button of buttons) button.setAttribute("aria-pressed", button.value === myAnswer.answer);
  $("#party").hidden = myAnswer.answer !== "yes";
  $("select").value = companionCount(myAnswer);

  const all = shared.all("own/answer/");
  const answers = buttons.flatMap((button) => all.filter(([, a]) => a.answer === button.value));
  renderList($("#answers"), answers, (li, name, a) => {
    $(".grow", li).textContent = shared.authorName(name) + (companionCount(a) ? ` + ${companionCount(a)}` : "");
    Object.assign($(".tag", li), { className: `tag ${a.answer}`, textContent: buttons.find((b) => b.value === a.answer).textContent });
  });
  showCount($("#count"), answers.reduce((n, [, a]) => n + (a.answer === "yes") + companionCount(a), 0));
}
