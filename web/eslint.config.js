import js from '@eslint/js';
import hooks from 'eslint-plugin-react-hooks';
import { defineConfig } from 'eslint/config';
import typescript from 'typescript-eslint';

export default defineConfig(
  { ignores: ['prebuilt', 'src/api/openapi.ts', 'eslint.config.js'] },
  js.configs.recommended,
  typescript.configs.recommendedTypeChecked,
  hooks.configs.flat.recommended,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      eqeqeq: 'error',
      // It only says what the React Compiler would skip, which this build does not use.
      'react-hooks/incompatible-library': 'off',
      '@typescript-eslint/no-non-null-assertion': 'error',
      // Their indexes bring the style sheets of all components: see src/pf.ts.
      'no-restricted-imports': [
        'error',
        '@patternfly/react-core',
        '@patternfly/react-icons',
        '@patternfly/react-table',
      ],
      'no-restricted-syntax': [
        'error',
        { selector: 'JSXAttribute[name.name="dangerouslySetInnerHTML"]', message: 'Text must stay text.' },
      ],
    },
  },
);
