// A shopping list. An item has a key such as "thing/milk" and the value { text: "Milk", since, done
// }. The key is derived from the text, so an item that two visitors add appears only once.
"use strict";

const shared = openSharedState(render);
let lastCleared = []; // the items that this page removed last, for undo

onEntry($("#add"), (typed) => {
  const name = `thing/${normalizeKey(typed)}`;
  lastCleared = [];
  shared.set({ [name]: { text: typed, since: Date.now() } });
});

$("#clear").onclick = () => {
  lastCleared = shared.all("thing/").filter(([, item]) => item.done);
  shared.set(Object.fromEntries(lastCleared.map(([name]) => [name, null])));
  $("#undo").focus();
};

$("#undo").onclick = () => {
  shared.set(Object.fromEntries(lastCleared.splice(0).filter(([name]) => !shared.get(name))));
  $("#clear").focus();
};

function render() {
  const items = shared.all("thing/").reverse();
  renderList($("#things"), items, (li, name, item) => {
    const checkbox = $("input", li);
    checkbox.checked = Boolean(item.done);
    checkbox.onchange = () => shared.set({ [name]: { ...item, done: checkbox.checked } });
    $("span", li).textContent = cleanText(item.text);
    $("span", li).classList.toggle("done", checkbox.checked);
  });
  const remaining = items.filter(([, item]) => !item.done).length;
  showCount($("#count"), remaining);
  $("#clear").hidden = remaining === items.length;
  $("#undo").hidden = lastCleared.length === 0;
}
