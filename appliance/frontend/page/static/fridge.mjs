// The button that prints. Without scripts the page says where the browser has one.
const button = document.querySelector("[data-print]");
button.hidden = false;
button.addEventListener("click", () => print());
