// The dialogs of the file pages. A link with data-dialog opens the dialog of that ID. Without this
// script, the link leads to a page on which the dialog is open.
const open = (dialog) => {
  dialog.open = false;
  dialog.showModal();
  const field = dialog.querySelector("input:not([type=hidden])");
  field.focus();
  // A name starts out selected, without its extension.
  if (field.type === "text") field.setSelectionRange(0, field.value.replace(/(?<=.)\.\w{1,5}$/, "").length);
};

// prepare clears what an earlier use has left in a dialog. A link with data-value also supplies the
// target of the form.
const prepare = (dialog, link) => {
  const field = dialog.querySelector("input:not([type=hidden])");
  dialog.querySelector(".error")?.remove();
  field.removeAttribute("aria-invalid");
  field.removeAttribute("aria-describedby");
  field.value = link.dataset.value ?? "";
  if ("value" in link.dataset) field.form.setAttribute("action", link.getAttribute("href"));
};

// This listener captures, because upload.mjs would otherwise follow the links.
document.addEventListener("click", (event) => {
  const link = event.target.closest("a[data-dialog], dialog a[data-close]");
  const dialog = link && (link.closest("dialog") ?? document.getElementById(link.dataset.dialog));
  if (!dialog) return;
  event.preventDefault();
  if (dialog.open) return dialog.close();
  const menu = link.closest("details.menu");
  if (menu) {
    menu.open = false;
    menu.firstElementChild.focus(); // the focus returns there when the dialog closes
  }
  prepare(dialog, link);
  open(dialog);
}, true);

// A tap beside a dialog closes it. The form fills the dialog, so only the backdrop is the target.
let pressed;
document.addEventListener("pointerdown", ({ target }) => { pressed = target; });
document.addEventListener("click", ({ target }) => {
  if (target === pressed && target.matches("dialog.dialog")) target.close();
});

// The box sends an open dialog if it has refused a name. A link that was followed before this script
// arrived has made its dialog the target, which stays visible until the fragment changes.
const openSentDialog = () => {
  const dialog = document.querySelector("dialog.dialog:is([open], :target)");
  if (dialog?.matches(":target")) location.replace("#");
  if (dialog) open(dialog);
};
openSentDialog();
document.addEventListener("contentreplaced", openSentDialog);
