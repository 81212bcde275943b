// Decodes the page's history (see history_data.py).
const data = JSON.parse(document.getElementById("data").textContent);
const count = data.count;

async function inflate(text) {
  const letters = atob(text), packed = new Uint8Array(letters.length);
  for (let i = 0; i < packed.length; i++) { packed[i] = letters.charCodeAt(i); }
  const plain = new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate"));
  return new Response(plain).arrayBuffer();
}
async function unpack(column) {
  const planes = new Uint8Array(await inflate(column.bytes)), length = planes.length / column.width;
  const numbers = new Float64Array(length).fill(column.low);
  for (let plane = 0, unit = 1, at = 0; plane < column.width; plane++, unit *= 256) {
    for (let i = 0; i < length; i++) { numbers[i] += planes[at++] * unit; }
  }
  return numbers;
}
const unpackTexts = async (text) => new TextDecoder().decode(await inflate(text)).split("\n");
const sums = (column) => {
  for (let i = 1; i < column.length; i++) { column[i] += column[i - 1]; }
  return column;
};

for (const name of ["invoke", "span", "process", "status", "function", "key", "label", "time", "length", "rank", "node", "error"]) {
  if (data[name]) { data[name] = await unpack(data[name]); }
}
const labels = await unpackTexts(data.labels);
const unread = data.unread ? await unpackTexts(data.unread) : [];
const invoke = sums(data.invoke), time = data.time && sums(data.time);
const complete = invoke.map((position, i) => position + data.span[i]);
const timeEnd = time && time.map((begin, i) => begin + Math.max(0, data.length[i]));
const nodeNames = await unpackTexts(data.nodes), errors = await unpackTexts(data.errors);
const wholeLabel = (i) => labels[data.label ? data.label[i] : i];
const nodeOf = (i) => data.node ? nodeNames[data.node[i]] : "";
const errorOf = (i) => data.error ? errors[data.error[i]] : "";
const MAX_BAR_CHARACTERS = 40;
const cut = (text) => text.length > MAX_BAR_CHARACTERS ? text.slice(0, MAX_BAR_CHARACTERS - 1) + "…" : text;
const label = (i) => cut(wholeLabel(i)) + (errorOf(i) ? ": " + cut(errorOf(i)) : "");
const status = (i) => data.status[i];
const clientName = (process) => data.clients[process] ?? "process " + process;

// Binary search: the first index at which a monotonic test holds.
function first(length, test) {
  let low = 0, high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (test(middle)) { high = middle; } else { low = middle + 1; }
  }
  return low;
}
const after = (position) => first(count, (i) => invoke[i] >= position);
const indexOf = (position) => {
  const i = after(position);
  return i < count && invoke[i] === position ? i : -1;
};
