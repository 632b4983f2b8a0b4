import { use, useState } from 'react';
import { FieldErrors } from '../../parts/form';
import { Button } from '../../pf';
import './form.css';
import { type FormProps, PropertyField } from './property-field';
import { t } from './texts';

const DEPRECATED = ['mkdir'];
/** Worth asking, though the plugin's form leaves them out. */
const ASKED: Record<string, string[]> = { lvm: ['thin', 'snapshot-as-volume-chain'], iscsi: ['portals'] };

/** The fields of a storage type. Advanced ones are behind a link, unless they are set or at fault. */
export function StorageFields(form: FormProps) {
  const errors = use(FieldErrors);
  const [revealed, setRevealed] = useState<string[]>([]);
  const names = form.type.properties
    .map(({ name }) => name)
    .filter((name) => !DEPRECATED.includes(name) || form.values[name] !== undefined);
  const basic = [
    ...new Set([...form.type.form.map(({ property }) => property), ...(ASKED[form.type.type] ?? [])]),
  ];
  const advanced = names.filter((name) => !basic.includes(name));
  const shown = advanced.filter(
    (name) => revealed.includes(name) || form.values[name] !== undefined || errors[name],
  );
  const showsAll = shown.length === advanced.length;
  const field = (name: string) => <PropertyField key={name} name={name} {...form} />;
  return (
    <>
      {basic.map(field)}
      <Button
        variant="link"
        isInline
        className="more"
        aria-expanded={showsAll}
        onClick={() => setRevealed(showsAll ? [] : advanced)}
      >
        {t(showsAll ? 'fewerOptions' : 'moreOptions')}
      </Button>
      {shown.map(field)}
    </>
  );
}
