// Playwright for browser.py. Argument: the path of Chromium. Each line on stdin is a call
// [object, method, arguments], and is answered by a line {"value": ...}, {"object": n} or {"error": ...}.
const readline = require('readline');
const { chromium } = require('playwright-core');

const FLAGS = ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
  '--disable-component-update', '--disable-sync', '--no-proxy-server'];

async function main() {
  const browser = await chromium.launch({ executablePath: process.argv[2], args: FLAGS });
  const problems = [];
  const objects = [{
    async open(options, timeoutMs) {
      const page = await browser.newPage(options);
      page.setDefaultTimeout(timeoutMs);
      page.on('pageerror', (error) => problems.push(error.stack));
      page.on('dialog', (dialog) => problems.push(`a script opened a dialog: ${dialog.message()}`));
      page.on('console', (message) => {
        // The browser logs every error status and refused connection; for the API these are answers.
        // It also fetches the icon again at times of its own, when a test may have stopped the node.
        const text = message.text(), { url } = message.location();
        const answer = text.startsWith('Failed to load resource') && url.includes('/api/');
        const lateIcon = text.includes('net::ERR_') && url.endsWith('/icon.svg');
        if (message.type() === 'error' && !answer && !lateIcon) problems.push(`${text} ${url}`);
      });
      return page;
    },
    problems: () => problems.splice(0),
  }];
  const revive = (name, value) => (value && value.$regexp ? new RegExp(value.$regexp) : value);
  const isPlain = (value) => !value || typeof value !== 'object' || [Object, Array].includes(value.constructor);

  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [object, method, args] = JSON.parse(line, revive);
    let answer;
    try {
      const path = method.split('.'), name = path.pop();
      const value = await path.reduce((owner, part) => owner[part], objects[object])[name](...args);
      answer = isPlain(value) ? { value } : { object: objects.push(value) - 1 };
    } catch (error) {
      answer = { error: error.message };
    }
    process.stdout.write(`${JSON.stringify(answer)}\n`);
  }
  await browser.close();
}

main();
