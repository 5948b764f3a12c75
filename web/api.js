// The client of the management port.
import { queryString } from './dom.js';

const TIMEOUT_MS = 15000;
const LOGIN_KEY = 'ilion.login';

// status is the HTTP status, or 0 if the node did not answer.
export class ApiError extends Error {
  constructor(status, message, answer = {}) {
    super(message);
    this.status = status;
    this.answer = answer;
  }
}

// The credentials last as long as the tab. They are never a cookie, so the browser does not add
// them to a request that another site causes.
export function setLogin(role, password) {
  const bytes = new TextEncoder().encode(`${role}:${password}`);
  sessionStorage.setItem(LOGIN_KEY, `Basic ${btoa(String.fromCharCode(...bytes))}`);
}

export const hasLogin = () => sessionStorage.getItem(LOGIN_KEY) !== null;

export function clearLogin() {
  sessionStorage.removeItem(LOGIN_KEY);
}

async function request(path, options) {
  const login = sessionStorage.getItem(LOGIN_KEY);
  const headers = { ...options.headers, ...(login && { Authorization: login }) };
  let response, answer;
  try {
    // With 'omit', status 401 does not open the browser's own password prompt.
    response = await fetch(`/api/v1/${path}`, { ...options, headers, credentials: 'omit' });
    answer = await response.json();
  } catch (error) {
    if (error.name === 'AbortError' && options.method === 'POST') throw error;
    throw new ApiError(0, `No answer from ${location.host}`);
  }
  if (!response.ok) throw new ApiError(response.status, answer.error, answer);
  return answer;
}

export function get(path, params = {}, signal = AbortSignal.timeout(TIMEOUT_MS)) {
  return request(path + queryString(params), { signal });
}

// Waits for as long as the operation takes, or until the signal aborts the wait.
export function post(path, params = {}, signal = undefined) {
  const body = JSON.stringify(params, (name, value) => (value === null ? undefined : value));
  return request(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body, signal });
}

// Runs a task now, and again intervalMs after each run has ended, until the signal aborts. No run
// begins while the tab is hidden. intervalMs may be a function that returns it.
// Returns a function that starts the next run without delay.
export function poll(task, intervalMs, signal) {
  let timer, running = false, again = false;
  async function run() {
    clearTimeout(timer);
    again = running;
    if (running || signal.aborted || document.hidden) return;
    running = true;
    try {
      await task();
    } finally {
      running = false;
      timer = setTimeout(run, again ? 0 : typeof intervalMs === 'function' ? intervalMs() : intervalMs);
    }
  }
  document.addEventListener('visibilitychange', run, { signal });
  run();
  return run;
}
