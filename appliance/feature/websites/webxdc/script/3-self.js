// The visitor's identity. An anonymous visitor is identified by a secret and may choose any name.

let visitor = { addr: setup.addr, name: setup.name };
if (setup.secret) {
  visitor = internalStore.get("me") ?? { addr: setup.addr, secret: setup.secret, name: "" };
  internalStore.set("me", visitor);
}
const selfName = () => visitor.name || `${messages.guest} ${visitor.addr.slice(1, 4).toUpperCase()}`;
let nameWasRead = false;

// askName asks an anonymous visitor for a name. It resolves when the visitor has one or declines.
function askName() {
  if (visitor.name || !visitor.secret) return Promise.resolve();
  const field = createElement("input", { id: "name", maxLength: setup.maxName, autocomplete: "given-name" });
  const form = createElement("form", {},
    createElement("label", { htmlFor: "name" }, messages["name.ask"]), createElement("p", {}, messages["name.why"]), field,
    createElement("button", { className: "save" }, messages["name.save"]),
    setup.ask ? createElement("a", { href: setup.ask }, messages.circle) : "");
  const dialog = createElement("dialog", { lang: setup.lang }, form);
  dialog.setAttribute("aria-labelledby", "ask");
  form.firstChild.id = "ask";
  form.onsubmit = (e) => {
    e.preventDefault();
    visitor.name = field.value.trim();
    internalStore.set("me", visitor);
    dialog.close();
  };
  attachHost();
  shadow.append(dialog);
  dialog.showModal();
  return new Promise((done) => dialog.onclose = () => { dialog.remove(); showNotice("name"); done(); });
}

// Offer to set a name, unless the script tag has the attribute data-asks-name. With that attribute,
// an app declares that it calls askName itself when it needs the name.
if (visitor.secret && !visitor.name && !document.currentScript?.hasAttribute("data-asks-name")) {
  const rename = () => askName().then(() => visitor.name && nameWasRead && location.reload());
  showNotice("name", messages["guest.is"].replace("{name}", selfName()), { buttons: [[messages.name, rename], [messages.close, () => showNotice("name")]] });
}

