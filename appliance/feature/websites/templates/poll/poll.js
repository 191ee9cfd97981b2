// A poll. A choice has a key such as "circle/choice/friday" and the value { text: "Friday", since
// }. Guests can vote but cannot add choices. A vote has a key such as
// "own/circle/choice/friday/ADDRESS" and the value { name, since }.
"use strict";

const shared = openSharedState(render);

onEntry($("#add"), (typed) => {
  const name = `circle/choice/${normalizeKey(typed).replaceAll("/", "∕")}`;
  shared.set({ [name]: { text: typed, since: shared.get(name)?.since ?? Date.now() } });
});

async function vote(choice, checked) {
  if (checked) await webxdc.askName?.();
  shared.set({ [`own/${choice}/${webxdc.selfAddr}`]: checked ? { name: webxdc.selfName, since: Date.now() } : null });
}

// votesFor returns the names of the voters for a choice, keyed by their addresses.
const votesFor = (choice) => new Map(shared.all(`own/${choice}/`).map(([name]) => [name.split("/").pop(), shared.authorName(name)]));

function render() {
  const choices = shared.all("circle/choice/").map(([name, choice]) => [name, { text: cleanText(choice.text), votes: votesFor(name) }]);
  const voters = new Set(choices.flatMap(([, choice]) => [...choice.votes.keys()]));
  renderList($("#choices"), choices, (li, name, { text, votes }) => {
    const checkbox = $("input", li), remove = $("button", li);
    checkbox.checked = votes.has(webxdc.selfAddr);
    checkbox.onchange = () => vote(name, checkbox.checked);
    $(".grow", li).textContent = text;
    Object.assign($(".tag", li), { textContent: votes.size, hidden: votes.size === 0 });
    Object.assign($("progress", li), { max: voters.size || 1, value: votes.size });
    $("small", li).textContent = [...votes.values()].join(", ");
    remove.hidden = webxdc.selfIsGuest || votes.size > 0;
    remove.setAttribute("aria-label", remove.dataset.label.replace("#", () => text));
    remove.onclick = () => shared.set({ [name]: null });
  });
  showCount($("#count"), voters.size);
  $("#count").hidden = choices.length === 0;
  $("#empty").hidden = choices.length > 0;
  $("#add").hidden = Boolean(webxdc.selfIsGuest);
}
