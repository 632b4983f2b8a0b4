import type { UserConfig } from 'vite';
import { licenses } from './tools/licenses.ts';
import { precompress } from './tools/precompress.ts';
import { translations } from './tools/translations.ts';
import { unusedStyles } from './tools/unused-styles.ts';
import { withoutDrawer } from './tools/without-drawer.ts';

export default {
  plugins: [withoutDrawer(), licenses(), translations(), precompress()],
  css: { postcss: { plugins: [unusedStyles] } },
  build: {
    outDir: '../build/web',
    emptyOutDir: true,
    target: 'es2022',
    // The content security policy allows no inline fonts.
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    // tests/storages.test.ts limits what the browser really loads.
    chunkSizeWarningLimit: 1000,
    rolldownOptions: {
      // Compressing the output takes most of the time, which is expected.
      checks: { bundlerTimings: false },
      onwarn(warning, warn) {
        // "use client" in libraries only matters for server-side rendering.
        if (!['MODULE_LEVEL_DIRECTIVE', 'SOURCEMAP_ERROR'].includes(warning.code ?? '')) warn(warning);
      },
    },
  },
} satisfies UserConfig;
