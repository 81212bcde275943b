// The search of the timeline, and of the notes and logs that the page holds. Each word must occur.
const MAX_FOUND_LINES = 100;
lineSources.push(() => [...document.querySelectorAll(".log-lines")].flatMap((log) =>
  log.textContent.split("\n").map((line) => (log.dataset.node ? log.dataset.node + "  " : "") + line)));

// A word that ends in a digit is not found in a longer number: neither 7 in 17, nor k1 in k12.
function pattern(word) {
  const literal = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp((/^\d/.test(word) ? "(?<![\\w.])" : "") + literal + (/\d$/.test(word) ? "(?!\\d)" : ""), "i");
}
function findOperations(patterns) {
  const found = new Uint8Array(count).fill(1);
  const tables = [[labels, data.label], [unread, null], [data.keys, data.key], [errors, data.error], [nodeNames, data.node]];
  // Labels and unread fields may have no column: then each operation has a text of its own.
  const used = tables.filter(([texts, column]) => column || texts === labels || texts === unread);
  for (const each of patterns) {
    const hits = used.map(([texts, column]) => [texts.map((text) => each.test(text)), column]);
    for (let i = 0; i < count; i++) { found[i] &= hits.some(([hit, column]) => hit[column ? column[i] : i]); }
  }
  return found;
}
const counted = (number, noun) => number.toLocaleString("en") + " " + noun + (number === 1 ? "" : "s");
let everyLine = null;
function search() {
  const patterns = find("search").value.split(/\s+/).filter(Boolean).map(pattern);
  matches = patterns.length ? findOperations(patterns) : null;
  // The key that the violation chose would hide the matches on all others.
  if (matches && preselected) {
    find("filter-key").value = "";
    filter.key = null;
    preselected = false;
  }
  everyLine ??= [...new Set(lineSources.flatMap((source) => source()))];
  const lines = matches ? everyLine.filter((line) => patterns.every((each) => each.test(line))) : [];
  const more = lines.length > MAX_FOUND_LINES ? ["and " + counted(lines.length - MAX_FOUND_LINES, "more line")] : [];
  find("found-lines").textContent = [...lines.slice(0, MAX_FOUND_LINES), ...more].join("\n");
  find("found-lines").hidden = !lines.length;
  find("found").textContent = !matches ? "" : "Found " + counted(matches.reduce((sum, each) => sum + each, 0), "operation")
    + (lines.length ? ", and " + counted(lines.length, "line") + " of notes and logs (below the timeline)." : ".")
    + (labels.some((text) => text.includes("…")) ? " What a long value leaves out (…) is not searched." : "");
  schedule();
}
function nextMatch() {
  const start = inView(focused) ? focused + 1 : firstInView();
  for (let step = 0; matches && step < count; step++) {
    if (passes((start + step) % count)) { focusOn((start + step) % count); return; }
  }
}
find("search").addEventListener("input", search);
find("search").addEventListener("keydown", (event) => { if (event.key === "Enter") { nextMatch(); } });
