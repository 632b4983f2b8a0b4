import SearchIcon from '@patternfly/react-icons/dist/esm/icons/search-icon';
import type { ComponentProps, ReactNode } from 'react';
import { word } from '../i18n/words';
import { Button, ToggleGroup, ToggleGroupItem } from '../pf';
import { Empty } from './feedback';
import { setQueryParams, useQueryParam } from './query';

/** PatternFly's SearchInput would bring its advanced search form into the first page. */
export const SearchBox = (props: ComponentProps<'input'>) => (
  <span className="search">
    <SearchIcon />
    <input type="search" autoComplete="off" spellCheck={false} {...props} />
  </span>
);

interface Props {
  label: string;
  placeholder: string;
  /** The first is the default. */
  choices?: { value: string; label: string }[];
  children?: ReactNode;
}

/** Sets the query parameters `q` and `only`. */
export function FilterBar({ label, placeholder, choices, children }: Props) {
  const [text, setText] = useQueryParam('q');
  const [only, setOnly] = useQueryParam('only');
  return (
    <div className="filter-bar">
      <SearchBox
        aria-label={label}
        placeholder={placeholder}
        value={text}
        onChange={(event) => setText(event.target.value)}
      />
      {choices && (
        <ToggleGroup aria-label={word('show')}>
          {choices.map(({ value, label }, index) => (
            <ToggleGroupItem
              key={value}
              text={label}
              isSelected={only ? only === value : index === 0}
              onChange={() => setOnly(value)}
            />
          ))}
        </ToggleGroup>
      )}
      {children}
    </div>
  );
}

export const NoMatch = ({ title }: { title: string }) => (
  <Empty
    title={title}
    action={
      <Button variant="link" onClick={() => setQueryParams({ q: '', only: '' })}>
        {word('clearFilters')}
      </Button>
    }
  />
);
