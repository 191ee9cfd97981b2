// Enhancements for the form that adds or edits a calendar event.
const inputs = document.querySelector(".event-form").elements;

// Move the end together with the start, so that the event keeps its length. Wall-clock times are
// treated as UTC, which has no daylight saving time.
const read = (prefix) => Date.parse(`${inputs[`${prefix}-date`].value}T${inputs[`${prefix}-time`].value || "00:00"}Z`);
let lastStart = read("start");
const moveEnd = () => {
  const start = read("start");
  const end = new Date(read("end") + start - lastStart);
  if (Number.isNaN(start)) return;
  lastStart = start;
  if (!(end.getUTCFullYear() <= 9999)) return;
  inputs["end-date"].value = end.toISOString().slice(0, 10);
  inputs["end-time"].value = end.toISOString().slice(11, 16);
};
inputs["start-date"].addEventListener("change", moveEnd);
inputs["start-time"].addEventListener("change", moveEnd);

// The repeat rule and the calendar cannot change for a single event. Suggest the choice that leaves
// the past alone.
for (const name of ["repeat", "calendar"]) {
  inputs[name]?.addEventListener("change", () => {
    if (inputs.scope?.value === "this") inputs.scope.value = "following";
  });
}

// Suggest to end the series with the event that is shown.
inputs["repeat-end"]?.addEventListener("change", () => {
  inputs["repeat-until"].value ||= inputs["start-date"].value;
});
