import { type KeyboardEvent, useRef, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { word } from '../i18n/words';
import { SearchBox } from '../parts/filter';
import { Named } from '../parts/state';
import { MAX_LISTINGS, type Result, useResults } from './find-results';
import { useShortcut } from './shortcut';
import { t } from './texts';

function useFind() {
  const input = useRef<HTMLInputElement>(null);
  const cameFrom = useRef<Element>(null);
  const [query, setQuery] = useState('');
  const [chosen, setChosen] = useState(0);
  const found = useResults(query.trim());
  useShortcut('/', () => {
    cameFrom.current = document.activeElement;
    input.current?.focus();
  });

  function search(text: string) {
    setQuery(text);
    setChosen(0);
  }

  function open(result?: Result) {
    if (!result) return;
    search('');
    navigate(result.to);
  }

  function onKeyDown(event: KeyboardEvent) {
    if (event.key === 'ArrowDown') setChosen(Math.max(Math.min(chosen + 1, found.results.length - 1), 0));
    else if (event.key === 'ArrowUp') setChosen(Math.max(chosen - 1, 0));
    else if (event.key === 'Enter') open(found.results[chosen]);
    else if (event.key === 'Escape') {
      input.current?.blur();
      if (cameFrom.current instanceof HTMLElement) cameFrom.current.focus();
    } else return;
    event.preventDefault();
  }

  return { ...found, input, query, chosen, search, open, onKeyDown };
}

export function Find() {
  const { results, isLoading, isPartial, input, query, chosen, search, open, onKeyDown } = useFind();
  return (
    <div className="find">
      <SearchBox
        ref={input}
        role="combobox"
        aria-label={t('find')}
        aria-expanded={!!query}
        aria-controls="found"
        aria-keyshortcuts="/"
        aria-activedescendant={results[chosen] && `found-${chosen}`}
        placeholder={`${t('findHint')}   /`}
        value={query}
        onChange={(event) => search(event.target.value)}
        onBlur={() => search('')}
        onKeyDown={onKeyDown}
      />
      <div className="found" hidden={!query} onMouseDown={(event) => event.preventDefault()}>
        <ul id="found" role="listbox" aria-label={t('find')}>
          {results.map((result, index) => (
            <li
              key={result.to}
              id={`found-${index}`}
              role="option"
              aria-selected={index === chosen}
              onClick={() => open(result)}
            >
              <Named name={result.name} what={result.what} />
            </li>
          ))}
        </ul>
        {results.length === 0 && <p>{isLoading ? word('loading') : t('nothingFound')}</p>}
        {isPartial && <p>{t('partlySearched', { n: MAX_LISTINGS })}</p>}
      </div>
    </div>
  );
}
