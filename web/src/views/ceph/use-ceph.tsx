import { useState } from 'react';
import { path } from '../../api';
import { useQueryParam } from '../../parts/query';
import { ToggleGroup, ToggleGroupItem } from '../../pf';
import { chooseSource, POLLED, useHealth, useSources } from './sources';
import { t } from './texts';

const OWN = { storages: [] };

/** The cluster that the page is about, its health, and a chooser if there are several. */
export function useCeph() {
  const [wanted, setWanted] = useQueryParam('storage');
  const own = useHealth(OWN);
  // A query forgets its error while it asks again.
  const [lacksOwn, setLacksOwn] = useState(false);
  if (!own.isPending && lacksOwn !== (own.error?.status === 404)) setLacksOwn(!lacksOwn);

  const sources = useSources().filter(({ storages }) => storages.length > 0 || !lacksOwn);
  const source = chooseSource(sources, wanted);
  const chooser = sources.length > 1 && (
    <ToggleGroup aria-label={t('cluster')}>
      {sources.map(({ storage }) => (
        <ToggleGroupItem
          key={storage ?? ''}
          text={storage ?? t('own')}
          isSelected={storage === source?.storage}
          onChange={() => setWanted(storage)}
        />
      ))}
    </ToggleGroup>
  );
  return { source, chooser, health: useHealth(source, POLLED), search: wanted && path`?storage=${wanted}` };
}
