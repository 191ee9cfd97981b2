// Who is here. A stranger is whoever has a secret, and is called what they like.

let me = { addr: setup.addr, name: setup.name };
if (setup.secret) {
  me = ours.get("me") ?? { addr: setup.addr, secret: setup.secret, name: "" };
  ours.set("me", me);
}
const selfName = () => me.name || `${words.guest} ${me.addr.slice(1, 4).toUpperCase()}`;
let nameWasRead = false;

// askName resolves when the visitor has a name, or wants none.
function askName() {
  if (me.name || !me.secret) return Promise.resolve();
  const field = element("input", { id: "name", maxLength: setup.maxName, autocomplete: "given-name" });
  const form = element("form", {},
    element("label", { htmlFor: "name" }, words["name.ask"]), element("p", {}, words["name.why"]), field,
    element("button", { className: "save" }, words["name.save"]),
    setup.ask ? element("a", { href: setup.ask }, words.circle) : "");
  const dialog = element("dialog", { lang: setup.lang }, form);
  dialog.setAttribute("aria-labelledby", "ask");
  form.firstChild.id = "ask";
  form.onsubmit = (e) => {
    e.preventDefault();
    me.name = field.value.trim();
    ours.set("me", me);
    dialog.close();
  };
  attach();
  shadow.append(dialog);
  dialog.showModal();
  return new Promise((done) => dialog.onclose = () => { dialog.remove(); say("name"); done(); });
}

// An app that asks by itself, when it needs the name, says so by data-asks-name on the script's tag.
if (me.secret && !me.name && !document.currentScript?.hasAttribute("data-asks-name")) {
  const rename = () => askName().then(() => me.name && nameWasRead && location.reload());
  say("name", words["guest.is"].replace("{name}", selfName()), { buttons: [[words.name, rename], [words.close, () => say("name")]] });
}

