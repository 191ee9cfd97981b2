// Enables the print button. Without JavaScript, the page explains how to print from the browser.
const button = document.querySelector("[data-print]");
button.hidden = false;
button.addEventListener("click", () => print());
