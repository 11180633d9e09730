namespace Raft;

/// <summary>
/// Overrides the name under which a type or a property is stored. When you rename or move one, specify its old name, so that
/// existing entries and snapshots remain readable and servers on the previous release can read new ones. Unlike
/// <c>JsonPropertyName</c>, it does not affect the application's own JSON.
/// </summary>
/// <param name="name">
/// The stored name. For a type it is the namespace and type name without spaces, such as <c>Bank.Deposit</c>.
/// </param>
/// <remarks>
/// Without it, a rename looks like one removed and one added property, and old rows would read the default. The data check
/// therefore refuses a build that lacks a stored property or table, and also has a new one.
/// <para>It also names an enum member, a part of a key, a converter or a table. To turn a state that is one table into a class
/// that holds this table, give the table's property the name <c>State</c>. If a combination of flags such as <c>All</c> gains a
/// flag, give it a new name, because old rows keep their number and no longer equal it.</para>
/// </remarks>
/// <example>
/// <code>
/// [PayloadName("Bank.Deposit")]
/// public sealed record Payment(string Account, [PayloadName("Amount")] long Cents);
/// </code>
/// </example>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface
    | AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter,
    Inherited = false)]
public sealed class PayloadNameAttribute(string name) : Attribute
{
    /// <summary>The name under which the type or property is stored.</summary>
    public string Name { get; } = name;
}
