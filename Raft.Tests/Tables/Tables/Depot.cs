using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

internal sealed class Parcel
{
    public string City { get; set; } = "";

    public int Weight { get; set; }

    public string? Label { get; set; }

    public DateTime? Unstorable { get; set; }
}

internal sealed class Shelves
{
    public Table<int, Parcel> Parcels { get; set; } = new();

    public Table<string, string> Notes { get; } = new();

    public long Total { get; set; }
}

internal sealed class Depot : Scripted<Shelves>
{
    public Depot()
    {
        ByCity = Index(static shelves => shelves.Parcels, "by-city", static parcel => (parcel.City, parcel.Weight));
        ByLabel = Index(static shelves => shelves.Parcels, "by-label", static parcel => parcel.Label, unique: true);
    }

    public TableIndex<(string City, int Weight), int, Parcel> ByCity { get; }

    public TableIndex<string?, int, Parcel> ByLabel { get; }

    public Table<int, Parcel> Parcels => Data.Parcels;
}
