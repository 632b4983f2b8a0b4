/** A number of GiB, with a decimal point or comma, as the API's size; undefined if it is no such number. */
export function sizeParam(gibibytes: string): string | undefined {
  // At most two decimals: "1,000" means a thousand to some and one to others.
  if (!/^\d{1,9}([.,]\d{1,2})?$/.test(gibibytes.trim())) return undefined;
  const value = Number(gibibytes.replace(',', '.'));
  if (value === 0) return undefined;
  return Number.isInteger(value) ? `${value}G` : `${Math.ceil(value * 1024)}M`;
}
