namespace Raft;

/// <summary>
/// Declares that a type no longer has a property, and that its stored values may be discarded. Without this declaration, a
/// row keeps an unknown property, and a command in which one holds data is refused, because it may belong to a newer release.
/// A dictionary's value or a section of shared settings that also lacks a property is refused, because it may have been renamed.
/// </summary>
/// <param name="name">The property's name in JSON. It is case-sensitive, and must never be used for another property.</param>
/// <remarks>
/// The name stays reserved, because rows that nobody rewrites still hold its values. So does that of a removed table with rows. A
/// later property with that name needs a <see cref="PayloadNameAttribute"/>: with the old name to get the values back, or with
/// another to start afresh. A rollback needs no attribute.
/// <para>After a rollback, the rows that were written meanwhile read the property's default, or zero if that varies. If a
/// constructor would reject that value, first deploy a release that gives the property a
/// <see cref="MissingValueAttribute"/>.</para>
/// </remarks>
/// <example>
/// A release that no longer stores an order's colour:
/// <code>
/// [RemovedProperty("Colour")]
/// public sealed record Order(string Id, long Amount);
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedPropertyAttribute(string name) : Attribute
{
    /// <summary>The property's name in JSON.</summary>
    public string Name { get; } = name;
}
