namespace Raft.Actors.Serialization.Json;

/// <summary>Marks a table. Its rows are stored one by one, so it is never a part of a JSON value.</summary>
internal interface ITable;
