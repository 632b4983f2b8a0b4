// Theme and language follow the browser until the user chooses.
import { session } from '../api/session';
import { type Language, language, matchLanguage } from '../i18n';
import { loadReasons } from '../i18n/reasons';
import { createStore } from '../store';

const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

export const isDark = createStore(false);

function applyTheme() {
  const chosen = localStorage.getItem('theme');
  isDark.set(chosen ? chosen === 'dark' : systemIsDark.matches);
  document.documentElement.classList.toggle('pf-v6-theme-dark', isDark.get());
}

/** From tools/translations.ts. */
declare const TRANSLATIONS: string;

const file = async (name: string) =>
  ((await import(/* @vite-ignore */ `${TRANSLATIONS}-${name}.js`)) as { default: unknown }).default;

async function applyLanguage() {
  const tag = matchLanguage([localStorage.getItem('language') ?? '', ...navigator.languages]);
  // If they cannot be loaded, the daemon's sentences stay in English.
  if (tag !== 'en') await loadReasons(tag, file).catch(() => undefined);
  document.documentElement.lang = tag;
  language.set(tag);
}

export function toggleTheme() {
  localStorage.setItem('theme', isDark.get() ? 'light' : 'dark');
  applyTheme();
}

export function chooseLanguage(tag: Language) {
  localStorage.setItem('language', tag);
  void applyLanguage();
}

export async function restorePreferences() {
  applyTheme();
  systemIsDark.addEventListener('change', applyTheme);
  session.subscribe(() => void applyLanguage());
  await applyLanguage();
}
