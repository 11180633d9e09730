using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>Connects the public objects of a table to the transaction that is running.</summary>
internal sealed class TableHandle(TableDefinition definition, Func<Transaction> current)
{
    public TableDefinition Definition => definition;

    public Transaction Transaction => current();

    /// <summary>Creates a table outside of any state, such as one of the initial state. Its objects are never saved.</summary>
    public static TableHandle CreateDetached(Type key, Type row)
    {
        var transaction = new Transaction(new RowTree(), new SchemaLevel(0, string.Empty)) { IsDetached = true };
        return new TableHandle(new TableDefinition($"a table of {row.Name}", key, row), () => transaction);
    }

    public OpenTable Open() => current().Open(definition);
}

/// <summary>A <see cref="Table{TKey, TRow}"/> of any types.</summary>
internal interface IUntypedTable : Actors.Serialization.Json.ITable
{
    TableHandle Handle { get; set; }
}
