// A choice is "circle/choice/friday": { text: "Friday", since }; guests vote, and make none.
// A vote is "own/circle/choice/friday/ADDRESS": { name, since }.
"use strict";

const shared = share(draw);

onEntry($("#add"), (typed) => {
  const name = `circle/choice/${nameFor(typed).replaceAll("/", "∕")}`;
  shared.set({ [name]: { text: typed, since: shared.get(name)?.since ?? Date.now() } });
});

async function vote(choice, yes) {
  if (yes) await webxdc.askName?.();
  shared.set({ [`own/${choice}/${webxdc.selfAddr}`]: yes ? { name: webxdc.selfName, since: Date.now() } : null });
}

// votesFor returns names by addresses.
const votesFor = (choice) => new Map(shared.all(`own/${choice}/`).map(([name]) => [name.split("/").pop(), shared.signed(name)]));

function draw() {
  const choices = shared.all("circle/choice/").map(([name, choice]) => [name, { text: text(choice.text), votes: votesFor(name) }]);
  const voters = new Set(choices.flatMap(([, choice]) => [...choice.votes.keys()]));
  fill($("#choices"), choices, (li, name, { text, votes }) => {
    const tick = $("input", li), remove = $("button", li);
    tick.checked = votes.has(webxdc.selfAddr);
    tick.onchange = () => vote(name, tick.checked);
    $(".grow", li).textContent = text;
    Object.assign($(".tag", li), { textContent: votes.size, hidden: votes.size === 0 });
    Object.assign($("progress", li), { max: voters.size || 1, value: votes.size });
    $("small", li).textContent = [...votes.values()].join(", ");
    remove.hidden = webxdc.selfIsGuest || votes.size > 0;
    remove.setAttribute("aria-label", remove.dataset.label.replace("#", () => text));
    remove.onclick = () => shared.set({ [name]: null });
  });
  say($("#count"), voters.size);
  $("#count").hidden = choices.length === 0;
  $("#empty").hidden = choices.length > 0;
  $("#add").hidden = Boolean(webxdc.selfIsGuest);
}
