// Code that the worker shares with the rest of your application.
export interface Order {
  email: string;
  cents: number;
}

export const formatPrice = (cents: number): string => `$${(cents / 100).toFixed(2)}`;
