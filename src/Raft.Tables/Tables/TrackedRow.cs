namespace Raft.Tables.Tables;

/// <summary>How a handler has come by the object of a row since that row was last saved.</summary>
internal enum RowState
{
    /// <summary>The key is new.</summary>
    Added,

    /// <summary>The handler has read the row. It may have changed the object, or assigned another.</summary>
    Loaded,

    /// <summary>The handler has assigned an object without reading the row, which may be unreadable.</summary>
    Replaced,

    /// <summary>The handler has assigned an object that it read from another row.</summary>
    Moved,
}

/// <summary>A row whose object a command's handler holds.</summary>
internal sealed class TrackedRow(ReadOnlyMemory<byte> key, object value, RowState state)
{
    public ReadOnlyMemory<byte> Key => key;

    public object Value { get; private set; } = value;

    /// <summary>The state of the object. That of the key returns when a moved object is replaced in turn.</summary>
    public RowState State => Origin is null ? KeyState : RowState.Moved;

    /// <summary>The row as it was last saved; null if it is new.</summary>
    public RowValue? Stored { get; set; }

    /// <summary>The object as it was read from <see cref="Stored"/>; null if that is not known.</summary>
    public object? AsLoaded { get; set; }

    /// <summary>The row from which a moved object was read. Its unknown properties follow the object.</summary>
    public RowValue? Origin { get; private set; }

    /// <summary>The row's number among those that the transaction has added to its table, from 1; otherwise 0.</summary>
    public int Addition { get; init; }

    /// <summary>Whether an object was assigned since the row was last saved.</summary>
    public bool IsAssigned { get; private set; }

    private RowState KeyState { get; set; } = state;

    /// <param name="assigned">The object.</param>
    /// <param name="origin">The row from which it was read; null if it is new.</param>
    public void OnAssigned(object assigned, RowValue? origin)
    {
        var isOwnRow = origin?.Json.Equals(Stored?.Json) == true;
        Value = assigned;
        Origin = isOwnRow ? null : origin;
        IsAssigned = true;
    }

    public void OnSaved(RowValue next)
    {
        Stored = next;
        KeyState = RowState.Loaded;
        Origin = null;
        AsLoaded = null;
        IsAssigned = false;
    }
}
