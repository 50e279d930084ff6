name: ledger
capabilities: ["database:shop"]
