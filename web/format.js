// Figures as text. A missing figure (null, undefined or NaN) is shown as a dash.

export const MISSING = '–';

const orMissing = (format) => (value, ...rest) => (
  Number.isFinite(value) ? format(value, ...rest) : MISSING);

const threeDigits = (value) => String(Number(value >= 100 ? value.toFixed(0) : value.toPrecision(3)));

function scaled(value, base, units) {
  let i = 0;
  for (; Math.abs(value) >= base && i < units.length - 1; i++) value /= base;
  return threeDigits(value) + units[i];
}

export const count = orMissing((n) => Math.round(n).toLocaleString('en-US'));
export const number = orMissing((n) => scaled(Number(n.toFixed(2)), 1000, ['', 'k', 'M', 'G', 'T']));
export const rate = orMissing((perSecond) => `${number(perSecond)}/s`);
export const bytes = orMissing((n) => scaled(n, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB', ' PiB']));
export const byteRate = orMissing((perSecond) => `${bytes(Math.round(perSecond))}/s`);
export const micros = orMissing((us) => scaled(us, 1000, [' µs', ' ms', ' s']));
export const percent = orMissing((share) => `${Number((100 * share).toFixed(1))}%`);

export const duration = orMissing((seconds) => {
  const [unit, size] = [['d', 86400], ['h', 3600], ['min', 60]].find(([, s]) => seconds >= 2 * s) || ['s', 1];
  return `${Math.max(0, Math.floor(seconds / size))} ${unit}`;
});

export const ago = orMissing((ageMs) => `${duration(ageMs / 1000)} ago`);

// In the browser's time zone.
export const clock = orMissing((ms) => new Date(ms).toLocaleTimeString('en-GB'));
export const day = orMissing((ms) => new Date(ms).toLocaleDateString('en-US', { month: 'short', day: 'numeric' }));
export const time = orMissing((ms) => `${day(ms)}, ${clock(ms)}`);
export const zoneOffsetMs = (ms) => -60000 * new Date(ms).getTimezoneOffset();

// The browser's time zone at a time: UTC, UTC-8 or UTC+5:30.
export function zone(ms) {
  const minutes = zoneOffsetMs(ms) / 60000, size = Math.abs(minutes);
  if (minutes === 0) return 'UTC';
  return `UTC${minutes < 0 ? '-' : '+'}${Math.floor(size / 60)}${size % 60 ? `:${size % 60}` : ''}`;
}

// Two times, without a repeated day and without seconds that are 0.
export function period(fromMs, toMs) {
  const short = (ms) => clock(ms).replace(/:00$/, '');
  return `${day(fromMs)}, ${short(fromMs)} – ${day(toMs) === day(fromMs) ? '' : `${day(toMs)}, `}${short(toMs)}`;
}

// As an input of type datetime-local has it, or empty if the time is not valid.
export const localInput = (ms) => new Date(ms + zoneOffsetMs(ms)).toJSON()?.slice(0, 19) ?? '';

// The time between two points of a graph.
export const step = (seconds) => (seconds % 60 ? `${seconds} s` : `${seconds / 60} min`);

export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

export const shellWord = (word) => (/^[\w.:@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

const SETTING_UNITS = {
  ms: [['d', 86400000], ['h', 3600000], ['m', 60000], ['s', 1000]],
  B: [['GiB', 2 ** 30], ['MiB', 2 ** 20], ['KiB', 2 ** 10]],
  'B/s': [['MiB/s', 2 ** 20], ['KiB/s', 2 ** 10]],
};

// A setting's value in the largest unit that divides it: 10800000ms is 3h.
export function setting(value) {
  const [, amount, unit] = /^([1-9]\d{0,14})(ms|B|B\/s)$/.exec(value) || [];
  const [larger, size] = (SETTING_UNITS[unit] || []).find(([, factor]) => amount % factor === 0) || [];
  return larger ? amount / size + larger : value;
}
