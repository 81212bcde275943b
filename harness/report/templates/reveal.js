// On a narrow screen a witness's picture scrolls. Begin at the operation that no order explains.
for (const bar of document.querySelectorAll(".violation .figure :is(.bar, .box).stuck")) {
  const frame = bar.closest(".scroll");
  const beyond = bar.getBoundingClientRect().right + 12 - frame.getBoundingClientRect().right;
  if (beyond > 0) frame.scrollLeft = beyond;
}
