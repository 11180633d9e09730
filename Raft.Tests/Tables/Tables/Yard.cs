using Raft.Tables.Rows;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

internal sealed record Bin
{
    public int Load { get; set; }
}

/// <summary>A row that can change in place at several depths.</summary>
internal sealed class Crate
{
    public int? Rank { get; set; }

    public List<Bin> Bins { get; init; } = [new()];

    public Dictionary<string, decimal> Extras { get; init; } = [];

    public int Weight => Bins.Sum(static bin => bin.Load) + (int)Extras.Values.Sum();

    public Crate Copy() => new() { Rank = Rank, Bins = Bins.ConvertAll(static bin => bin with { }), Extras = new(Extras) };

    public override string ToString() => $"{Rank} {string.Join(',', Bins)} {string.Join(',', Extras)}";
}

internal sealed class Yard : Scripted<Table<int, Crate>>
{
    /// <param name="rankOf">Stands for code that an index's function calls, and that a release may change.</param>
    /// <param name="hasLoads">Whether to declare <see cref="ByLoad"/>.</param>
    public Yard(Func<Crate, int?>? rankOf = null, bool hasLoads = false)
    {
        ByRank = Index(static crates => crates, "by-rank", rankOf ?? (static crate => crate.Rank));
        ByWeight = Index(static crates => crates, "by-weight", static crate => crate.Weight);
        ByLoad = hasLoads
            ? IndexMany(static crates => crates, "by-load", static crate => crate.Bins.Select(bin => bin.Load))
            : null;
    }

    public TableIndex<int?, int, Crate> ByRank { get; }

    public TableIndex<int, int, Crate> ByWeight { get; }

    public TableIndex<int, int, Crate>? ByLoad { get; }

    public void Commit(IEnumerable<StoredRow> writes)
    {
        foreach (var write in writes)
        {
            _ = write.IsTombstone ? Rows.Store.Delete(write.KeySpan) : Rows.Store.Put(write);
        }
    }
}
