// Formats numbers, times and the server's messages.
const twoDigits = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' };

/** The local time of day. */
export const clock = time => new Date(time).toLocaleTimeString([], twoDigits);

export const count = (number, noun) => `${number.toLocaleString()} ${noun}${number === 1 ? '' : 's'}`;

export function bytes(size) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  for (; size >= 1024 && unit < units.length - 1; unit++) size /= 1024;
  return `${size.toFixed(size < 10 && unit > 0 ? 1 : 0)} ${units[unit]}`;
}

/** A duration in the largest unit of which it has at least two. Below ten of those, it has a decimal. */
export function duration(milliseconds) {
  const units = [['days', 86_400_000], ['h', 3_600_000], ['min', 60_000], ['s', 1000]];
  const [name, size] = units.find(([, length]) => milliseconds >= 2 * length) ?? ['ms', 1];
  const hasDecimal = size > 1000 && milliseconds < 10 * size;
  return `${Number((milliseconds / size).toFixed(hasDecimal ? 1 : 0))} ${name}`;
}

/** Ends a message with a full stop. It is not capitalized, because it may begin with an ID. */
export const sentence = text => /[.!?]$/.test(text) ? text : `${text}.`;
