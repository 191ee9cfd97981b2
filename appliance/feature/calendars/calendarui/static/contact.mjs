// Enhancements for the form that adds or edits a contact.

// An entry is removed by saving it empty.
for (const entry of document.querySelectorAll(".contact-entry")) {
  const button = entry.querySelector("button");
  button.hidden = false;
  button.addEventListener("click", () => {
    for (const input of entry.querySelectorAll("input")) input.value = "";
    const spare = entry.closest(".contact-spare");
    if (spare) spare.open = false;
    else entry.hidden = true;
    entry.closest("fieldset").querySelector(".contact-spare:not([open]) summary")?.focus();
  });
}

// Continue in the entry that the user has just added.
for (const spare of document.querySelectorAll(".contact-spare")) {
  spare.addEventListener("toggle", () => {
    if (spare.open) spare.querySelector("input").focus();
  });
}
