// Gives each cell the heading of its column, which narrow.css shows on a phone.
document.addEventListener("DOMContentLoaded", () => {
  for (const cell of document.querySelectorAll("article td")) {
    const label = cell.closest("table").tHead?.rows[0].cells[cell.cellIndex].textContent.trim();
    if (label) cell.dataset.label = label;
  }
});
