using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using Raft.Tables.Client;

namespace Raft;

/// <summary>
/// The watches of a group's tables. Applications call them on any <see cref="IRaftGroup"/>, through
/// <see cref="TableClientExtensions"/>. Implement this interface in your own <see cref="IRaftGroup"/>, such as a test double.
/// </summary>
public interface ITableWatcher
{
    /// <summary>Streams the committed changes of a table's rows, in order and without gaps, even if servers fail.</summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="after">
    /// A revision from <see cref="IRaftGroup.ReadWithRevisionAsync"/> or <see cref="Change{TKey, TRow}.ResumeAfter"/>. By default
    /// the watch begins when the stream is first enumerated.
    /// </param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>A stream that ends only by cancellation or with an exception.</returns>
    /// <exception cref="RaftRequestException">
    /// The next changes are no longer available, so read the state anew (<see cref="ChangesCompacted"/>); there is no such table
    /// (<see cref="InvalidRequest"/>); a row has another type (<see cref="WrongResultType"/>); or no server has responded in
    /// time.
    /// </exception>
    /// <remarks>If this process has the state machine's class, it converts rows that were written before a migration.</remarks>
    IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        string table, long? after = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams a table's rows: first as they are, and then after each command that changes them. When changes are no longer
    /// available, as after a restore, it reads the rows anew and reports the difference. It keeps them in this process's memory.
    /// </summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="range">Narrows the keys, as in <c>rows => rows.Prefix(customer)</c>. The default is all rows.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>A stream that ends only by cancellation or with an exception.</returns>
    /// <exception cref="RaftRequestException">
    /// There is no such table (<see cref="InvalidRequest"/>); a row has another type (<see cref="WrongResultType"/>); or the
    /// rows could not be kept current for <see cref="RaftClientSettings.WatchTimeout"/> (<see cref="DeadlineExceeded"/>).
    /// </exception>
    /// <remarks>Even for a range, this process receives the changes of the whole table.</remarks>
    IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull;
}

/// <summary>A committed change of a table's row.</summary>
/// <typeparam name="TKey">The key's type.</typeparam>
/// <typeparam name="TRow">The row's type.</typeparam>
/// <param name="Key">The row's key.</param>
/// <param name="Value">The new row; ignored if it was removed.</param>
/// <param name="IsRemoved">Whether the row was removed.</param>
/// <param name="Revision">The revision of the command. All its changes share it, and arrive in the order of their keys.</param>
[JsonConverter(typeof(ChangeConverter))]
public sealed record Change<TKey, TRow>(TKey Key, TRow? Value, bool IsRemoved, long Revision)
{
    [Newtonsoft.Json.JsonProperty(nameof(Value))]
    private readonly TRow? _value = Value;

    /// <summary>The new row; null if it was removed.</summary>
    /// <exception cref="InvalidOperationException">
    /// The row was removed, and its type has no null, so that its default would pass for a row.
    /// </exception>
    [Newtonsoft.Json.JsonIgnore]
    public TRow? Value
    {
        get => IsRemoved && default(TRow) is not null
            ? throw new InvalidOperationException("The row was removed, so its change has no value; test IsRemoved first.")
            : _value;
        init => _value = value;
    }

    /// <summary>
    /// The revision to save once this change is processed. A watch after it misses nothing, and repeats only changes of the same
    /// command.
    /// </summary>
    public long ResumeAfter { get; init; } = Revision;

    /// <summary>Returns the parts of the change. The value of a removed row is its type's default.</summary>
    public void Deconstruct(out TKey Key, out TRow? Value, out bool IsRemoved, out long Revision) =>
        (Key, Value, IsRemoved, Revision) = (this.Key, _value, this.IsRemoved, this.Revision);

    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(
            CultureInfo.InvariantCulture,
            $"Key = {Key}, Value = {(IsRemoved ? null : $"{_value}")}, IsRemoved = {IsRemoved}, Revision = {Revision}, "
                + $"ResumeAfter = {ResumeAfter}");
        return true;
    }
}

/// <summary>A state that a table, or a range of it, has had.</summary>
/// <typeparam name="TKey">The type of the keys.</typeparam>
/// <typeparam name="TRow">The type of the rows.</typeparam>
/// <param name="Rows">All rows, in the range's order. Later updates leave them as they are, but share unchanged objects.</param>
/// <param name="Changes">The difference from the previous update; in the first, all rows.</param>
/// <param name="Revision">The revision of that state.</param>
public sealed record TableUpdate<TKey, TRow>(
    IReadOnlyDictionary<TKey, TRow> Rows, IReadOnlyList<Change<TKey, TRow>> Changes, long Revision);
