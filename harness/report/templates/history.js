// Decodes the page's history (see history_data.py), and assigns a row to each process.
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

for (const name of ["invoke", "span", "process", "status", "function", "key", "label", "time", "length", "rank"]) {
  if (data[name]) { data[name] = await unpack(data[name]); }
}
const labels = await unpackTexts(data.labels);
const unread = data.unread ? await unpackTexts(data.unread) : [];
const invoke = sums(data.invoke), time = data.time && sums(data.time);
const complete = invoke.map((position, i) => position + data.span[i]);
const timeEnd = time && time.map((begin, i) => begin + Math.max(0, data.length[i]));
const label = (i) => labels[data.label ? data.label[i] : i];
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

// One row per process. If there are many, a process reuses the row that became free last, since a client continues
// under a new process number after an operation with an unknown outcome.
const MAX_PROCESSES_WITH_OWN_ROW = 40;
const rowOf = new Int32Array(count), nextInRow = new Int32Array(count).fill(-1), rowNames = [];
(function pack() {
  const lifetimes = new Map();
  for (let i = 0; i < count; i++) {
    const lifetime = lifetimes.get(data.process[i]);
    if (lifetime) {
      lifetime.last = Math.max(lifetime.last, complete[i]);
    } else {
      lifetimes.set(data.process[i], { first: invoke[i], last: complete[i] });
    }
  }
  const few = lifetimes.size <= MAX_PROCESSES_WITH_OWN_ROW;
  const order = few ? [...lifetimes.keys()].sort((one, other) => one - other) : [...lifetimes.keys()];
  const rows = [], rowOfProcess = new Map();
  for (const process of order) {
    const lifetime = lifetimes.get(process);
    let chosen = -1;
    for (let row = 0; row < rows.length && !few; row++) {
      if (rows[row] < lifetime.first && (chosen < 0 || rows[row] > rows[chosen])) { chosen = row; }
    }
    if (chosen < 0) { chosen = rows.length; rows.push(0); rowNames.push([]); }
    rows[chosen] = lifetime.last;
    rowNames[chosen].push([lifetime.first, process]);
    rowOfProcess.set(process, chosen);
  }
  const last = new Int32Array(rows.length).fill(-1);
  for (let i = 0; i < count; i++) {
    const row = rowOf[i] = rowOfProcess.get(data.process[i]);
    if (last[row] >= 0) { nextInRow[last[row]] = i; }
    last[row] = i;
  }
})();
