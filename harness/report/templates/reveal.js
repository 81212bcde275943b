// On a narrow screen a witness's picture scrolls. Begin at the operation that no order explains, or the worst lag.
function revealWrongAnswers(part) {
  for (const frame of part.querySelectorAll(".scroll:has(.figure)")) {
    const wrong = frame.querySelector(".figure :is(.bar, .box).stuck");
    if (!wrong) continue;
    const box = (wrong.closest("g") ?? wrong).getBoundingClientRect(), view = frame.getBoundingClientRect();
    // If it is wider than the screen, its beginning is shown.
    frame.scrollLeft += Math.max(0, Math.min(box.right + 12 - view.right, box.left - 4 - view.left));
  }
}
revealWrongAnswers(document);
// A closed fold has no layout, so its picture is scrolled when it opens.
document.addEventListener("toggle", (event) => revealWrongAnswers(event.target), true);
