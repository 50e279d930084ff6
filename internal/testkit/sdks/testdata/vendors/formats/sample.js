// Data for the cases. It uses nothing of Node, so a case's plugin has only what its package brings.
export const orders = (count) => Array.from({ length: count }, (_, i) => ({ id: i + 1, customer: `Käufer ${(i * 7919) % 1000}`, item: `Part "${i % 97}", steel`, total: ((i * 31) % 9000) / 4 }));

export const sentence = ({ id, customer, item, total }) => `Order ${id} of ${customer} has ${item} for ${total} euros. It ships within three days, and can be returned for a month.`;
