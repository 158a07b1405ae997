// The button beside a command copies it. If the browser refuses, the command stays selected.
document.addEventListener("click", async (event) => {
  const button = event.target.closest(".command .copy");
  if (!button) return;
  const command = button.previousElementSibling;
  getSelection().selectAllChildren(command);
  try {
    await navigator.clipboard.writeText(command.textContent);
    button.textContent = "Copied";
  } catch {
    button.textContent = "Selected";
  }
  button.addEventListener("blur", () => (button.textContent = "Copy"), { once: true });
});
