// A guest's name goes with each file, so nothing is chosen or dropped before it is typed.
import "./upload.mjs";

const form = document.querySelector("form.guest");
if (form) {
  const name = form.elements.guest;
  const named = (event) => {
    form.dataset.begin = `${form.getAttribute("action")}/~${encodeURIComponent(name.value.toWellFormed?.() ?? name.value)}`;
    if (name.reportValidity()) return name.blur(); // while somebody types, the page does not go on to what has arrived
    event.preventDefault();
    event.stopPropagation();
  };
  form.addEventListener("click", (event) => event.target.closest("button.files") && named(event), true);
  form.addEventListener("change", (event) => event.target !== name && named(event), true);
  addEventListener("drop", named, true);
}
