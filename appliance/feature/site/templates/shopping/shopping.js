// A thing is "thing/milk": { text: "Milk", since, done }. Put on the list at two houses, it is there once.
"use strict";

const shared = share(draw);
let cleared = []; // here, last

onEntry($("#add"), (typed) => {
  const name = `thing/${nameFor(typed)}`;
  cleared = [];
  shared.set({ [name]: { text: typed, since: Date.now() } });
});

$("#clear").onclick = () => {
  cleared = shared.all("thing/").filter(([, thing]) => thing.done);
  shared.set(Object.fromEntries(cleared.map(([name]) => [name, null])));
  $("#undo").focus();
};

$("#undo").onclick = () => {
  shared.set(Object.fromEntries(cleared.splice(0).filter(([name]) => !shared.get(name))));
  $("#clear").focus();
};

function draw() {
  const things = shared.all("thing/").reverse();
  fill($("#things"), things, (li, name, thing) => {
    const tick = $("input", li);
    tick.checked = Boolean(thing.done);
    tick.onchange = () => shared.set({ [name]: { ...thing, done: tick.checked } });
    $("span", li).textContent = text(thing.text);
    $("span", li).classList.toggle("done", tick.checked);
  });
  const open = things.filter(([, thing]) => !thing.done).length;
  say($("#count"), open);
  $("#clear").hidden = open === things.length;
  $("#undo").hidden = cleared.length === 0;
}
