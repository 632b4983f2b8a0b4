import type { UserConfig } from 'vite';
import { licenses } from './tools/licenses';
import { manual } from './tools/manual';
import { precompress } from './tools/precompress';
import { translations } from './tools/translations';
import { unusedStyles } from './tools/unused-styles';
import { withoutDrawer } from './tools/without-drawer';

export default {
  plugins: [withoutDrawer(), licenses(), manual(), translations(), precompress()],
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
    rollupOptions: {
      onwarn(warning, warn) {
        // "use client" in libraries only matters for server-side rendering.
        if (!['MODULE_LEVEL_DIRECTIVE', 'SOURCEMAP_ERROR'].includes(warning.code ?? '')) warn(warning);
      },
    },
  },
} satisfies UserConfig;
