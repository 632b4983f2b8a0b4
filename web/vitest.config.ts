import { defineConfig } from 'vitest/config';

// Deadlines only catch hangs, also on a busy machine.
export default defineConfig({
  test: {
    testTimeout: 600_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 60_000, interval: 100 } },
    fileParallelism: false,
    isolate: false,
    disableConsoleIntercept: true,
    // Its modules import folders and style sheets, which Node.js can't load by itself.
    server: { deps: { inline: [/@patternfly/] } },
  },
});
